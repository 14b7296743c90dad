"""This process and its children: forks, the cluster, standard streams, listeners."""
