module example.com/from-your-language

go 1.27.0

require github.com/holdfast-dev/holdfast/clients/go v0.0.0

replace github.com/holdfast-dev/holdfast/clients/go => ../../clients/go
