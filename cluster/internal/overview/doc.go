// Package overview shows a job by its status: whether it is well, why not, and its figures.
//
// [Of] returns the verdict and the findings of [stats.Job.Judge] in words, and the main figures. The commands why
// and top, the console and the history all show its result, so they never disagree. [Vertex], [Subtasks] and [Splits]
// have the details of one step, [Cluster] sums up all jobs, and [Text] is for terminals.
//
//	o := overview.Of(status)
//	fmt.Println(o.Sentence) // Job shop is behind: the sink "orders" is slow.
//
// The sentence and the titles of findings have no keys and no texts of errors. Other texts have none if the status
// comes from [Public].
//
// The package is pure. It belongs to the engine: programs do not import it.
package overview
