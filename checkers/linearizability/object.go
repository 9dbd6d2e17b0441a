package linearizability

// Object is the type of each key. Operations must have the names and values given here, and each value
// must be added to a key at most once: then exact algorithms of linear time apply. A key that breaks
// this rule is searched.
type Object string

const (
	// Any is an object that only the model describes.
	Any Object = ""
	// Register: "read" returns an integer, or nothing; "write" takes an integer; "cas" takes [expected,
	// replacement]; "delete" takes nothing, and leaves nothing.
	Register Object = "register"
	// List: "append" takes an integer; "read" returns all elements in order.
	List Object = "list"
	// Set: "add" takes an integer; "read" returns all elements in any order. Elements are never removed.
	Set Object = "set"
	// Counter: "add" of a delta; "add-and-get" of a delta returns the sum; "read" returns the
	// sum, or nothing for 0. Values are deltas here and may repeat.
	Counter Object = "counter"
	// Queue: "enqueue" takes an integer; "dequeue" returns the oldest element, or nothing if the queue
	// was empty.
	Queue Object = "queue"
	// Mutex: "acquire" and "release" by a process; the revision of an acquire is its fencing token.
	Mutex Object = "mutex"
	// Text: "write" and "append" take a text, which may repeat; "read" returns the text, or nothing if it is empty.
	Text Object = "text"
)

// ignoresRefusal reports whether an operation has no condition that could be false. An adapter may still report it as
// refused, which then only says that it had no effect.
func (o Object) ignoresRefusal(f string) bool { return o != Any && o != Mutex && f != "cas" }
