module wheelhouse.dev/load

go 1.26
