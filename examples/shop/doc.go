// Command shop is a flow to look at in the console. It makes up the orders of a shop as time passes, gives loyalty
// points to each customer, and adds up the sales of each product. Its sinks stand for services, and keep nothing.
//
//	go run ./examples/shop -http localhost:8080
//
// The file trouble makes a part of the flow misbehave for as long as it names that part:
//
//	echo sink > trouble     the warehouse takes a millisecond for each order
//	echo step > trouble     so does the step loyalty
//	echo commit > trouble   the warehouse takes seconds to commit
//	echo error > trouble    the warehouse fails
//	rm trouble
//
// The flow has a latency goal. With a slow sink or step, the console shows how the governor limits intake for it.
//
// The flags -hot and -late change the orders. With -state, the flow resumes and keeps its history.
//
// # Guarantees
//
// Orders depend only on the flags and on the time of the first start. A flow that resumes catches up with the clock.
package main
