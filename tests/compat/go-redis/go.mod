module kvorum.dev/compat

go 1.27

require github.com/redis/go-redis/v9 v9.7.0
