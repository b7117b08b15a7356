module suite

go 1.27.0
