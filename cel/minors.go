package cel

// SupportedMinors are the Kubernetes 1.x releases that rules are checked for.
var SupportedMinors = []int{34, 35, 36, 37}

// OperatorMinors returns the Kubernetes 1.x releases that Quorate itself runs on. SupportedMinors
// leaves out 1.33, because users' rules may call functions that 1.33 refuses.
func OperatorMinors() []int { return append([]int{33}, SupportedMinors...) }
