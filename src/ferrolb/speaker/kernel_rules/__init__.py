"""What the components that keep rules in the kernel share."""
