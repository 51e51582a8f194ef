web: python3 web.py
api: busybox httpd -f -p 127.0.0.1:7002
prices: busybox httpd -f -p 127.0.0.1:7003
