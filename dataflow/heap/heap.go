// Package heap (engine only; do not import) provides a typed priority queue for timers, windows and simulated events.
//
// Its one type is [Heap]. An item has a method that reports whether it comes before another one:
//
//	var h heap.Heap[timer]
//	h.Push(t)
//	first := h.Pop()
//
// Push and Pop take time that grows with the logarithm of the number of items. Unlike container/heap, they do not box
// items in interfaces, so that they allocate memory only when the heap grows. Equal items come in no particular order;
// if the order matters, the items must define it.
package heap

// Heap is a binary heap (Williams 1964): no item comes before h[0]. The zero Heap is empty.
type Heap[T interface{ Before(T) bool }] []T

// Push adds an item.
func (h *Heap[T]) Push(v T) {
	*h = append(*h, v)
	s := *h
	for i := len(s) - 1; i > 0; {
		parent := (i - 1) / 2
		if !s[i].Before(s[parent]) {
			return
		}
		s[i], s[parent] = s[parent], s[i]
		i = parent
	}
}

// Pop removes and returns the first item. The heap must not be empty.
func (h *Heap[T]) Pop() T {
	s := *h
	first, last := s[0], len(s)-1
	s[0] = s[last]
	clear(s[last:]) // so that the garbage collector can free what the item points at
	*h = s[:last]
	h.siftDown(0)
	return first
}

// siftDown moves the item at i down until none of its children comes before it.
func (h Heap[T]) siftDown(i int) {
	for {
		child := 2*i + 1
		if child >= len(h) {
			return
		}
		if r := child + 1; r < len(h) && h[r].Before(h[child]) {
			child = r
		}
		if !h[child].Before(h[i]) {
			return
		}
		h[i], h[child] = h[child], h[i]
		i = child
	}
}
