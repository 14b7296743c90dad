"""The HTTP client and the paging that the APIs of Git hosts and of container registries share."""
