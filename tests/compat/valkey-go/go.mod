module kvorum.dev/compat

go 1.27

require github.com/valkey-io/valkey-go v1.0.81
