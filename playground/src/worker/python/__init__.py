"""The playground's runtime for nodes that are written in Python."""
