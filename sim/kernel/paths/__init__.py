"""Follow the critical paths of requests and jobs, and add up where their time goes.

A *path* is a linked list of nodes, newest first. Each node says what the request does from its time on. Every task,
call and message of a followed request points to its newest node. New work starts with the path of whatever caused it,
and a waiting caller takes over the path of the work that lets it continue. So when a request ends, its path is its
critical path, and the parts add up to its latency by construction. Nothing here affects the simulation.
"""
