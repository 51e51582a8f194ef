name: the server starts after a kill
duration: 2s
cluster: {compose: compose.yaml}
timeline: [{at: 500ms, kill: web, for: 100ms}]
expect: [no node crashes]
