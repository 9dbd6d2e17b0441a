package command

// templateName is a value or a function that the templates of a system file can use.
type templateName struct {
	Name string
	// Meaning continues the name to a complete sentence, for docs/keys.md.
	Meaning string
}

// NodeNames describes the values in the templates of a node and of its calls.
var NodeNames = []templateName{
	{".Node", "is the node's name, such as `n1`. In a change of the members, it names the node that is changed."},
	{".Index", "is the node's number, from 0."},
	{".Dir", "is the node's directory."},
	{".Listen", "gives the host:port that the node binds for a port, as in `.Listen \"peer\"`."},
	{".Dial", "gives the address at which a node is reached. Peers must connect to it, or they bypass the partitions."},
	{".Peers", "lists all nodes. Each has `.Node`, `.Index`, `.Self`, `.Comma`, `.Listen` and `.Dial`."},
	{".Others", "lists all nodes but this one."},
	{".Self", "is true for the peer that is this node."},
	{".Comma", "is a comma after every peer but the last."},
	{".Setting", "gives this run's value of a setting under `vary`, as in `.Setting \"name\"`."},
	{".Kept", "gives a value that an earlier step has kept, as in `.Kept \"name\"`."},
	{".TLS", "has the paths of the node's certificates as `.CA`, `.Cert` and `.Key`."},
	{".Groups", "is the number of Raft groups."},
	{".Restart", "is false at a node's first start, and true at later starts. Joining as a new member or starting " +
		"from a backup counts as a first start."},
	{".Joins", "is true for a node that joins without data. It stays true when that node restarts."},
	{".Incarnation", "counts how often the node has joined without data, from 0."},
	{".ID", "is the ID of the member that joins or is changed."},
	{".Members", "lists the current members. Each member has `.ID`, and the fields of an element of `.Peers`."},
	{".Through", "is the member that a joining node contacts. In a call that changes the members, it is the leader."},
	{".Backup", "is the path of the backup, in the calls of a restore and at the first start after it."},
	{".Survivor", "is true when the surviving node of a rebuild starts for the first time after that rebuild."},
}

// RequestNames describes the values in the templates of a client's requests and of their answers.
var RequestNames = []templateName{
	{".Key", "is the key, or the prefix of a watch."},
	{".Value", "is the value to write, which is new each time. For a transaction it lists the steps, each with " +
		"`.F`, `.Key` and `.Value`."},
	{".Expected", "is the value that a compare-and-swap expects."},
	{".Request", "is an ID of the request that is unique in the run."},
	{".Group", "is the Raft group of the key or of the call."},
	{".Token", "is the token that `acquire` has returned."},
	{".End", "is the first key after the prefix of a watch."},
	{".After", "is the revision after which a watch begins."},
	{".From", "is the first revision that a watch wants."},
	{".Answer", "is the decoded answer."},
	{".Change", "is one change in a message of a watch."},
	{".Event", "is the type of a server-sent event."},
}

// FunctionNames describes the functions that templates have besides those of Go.
var FunctionNames = []templateName{
	{"path", "escapes a value for the path of a URL."},
	{"query", "escapes a value for the query of a URL."},
	{"json", "writes a value as a string of JSON."},
	{"base64", "encodes a value in base64."},
	{"host", "gives the host of an address."},
	{"port", "gives the port of an address."},
	{"add", "adds two integers."},
	{"mod", "gives the remainder of a division."},
	{"crc32", "gives the CRC-32 of a text."},
	{"fnv32a", "gives the FNV-1a hash of a text."},
	{"match", "reports whether a regular expression matches a value."},
	{"join", "joins a list of texts with a separator."},
	{"arg", "begins a new argument, so that one template can produce several arguments of a command line."},
}
