package command

import "reflect"

// Settings is the struct of the flags that all programs share.
var Settings = reflect.TypeFor[settings]()
