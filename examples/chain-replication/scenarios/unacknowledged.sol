ERR_CONN
{"type":"value","value":7}
forwarding
