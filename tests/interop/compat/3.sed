# With Kafka 3.x, the driver is only a client and runs nodes.
/case "[a-z-]*": rc = /{/"client"\|"nodes"/!d}
