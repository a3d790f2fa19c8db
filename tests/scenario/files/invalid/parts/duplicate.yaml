nodes: {app: {}}
nodes: {db: {}}
