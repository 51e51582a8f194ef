// This program gets a URL, and ignores the status.
package main

import (
	"crypto/tls"
	"flag"
	"io"
	"log"
	"net/http"
)

func main() {
	isHTTP2 := flag.Bool("http2", false, "use HTTP/2")
	isTLS12 := flag.Bool("tls12", false, "use TLS 1.2")
	flag.Parse()
	transport := &http.Transport{TLSClientConfig: &tls.Config{}, Protocols: new(http.Protocols)}
	transport.Protocols.SetHTTP1(!*isHTTP2)
	transport.Protocols.SetHTTP2(*isHTTP2)
	transport.Protocols.SetUnencryptedHTTP2(*isHTTP2)
	if *isTLS12 {
		transport.TLSClientConfig.MaxVersion = tls.VersionTLS12
	}
	response, err := (&http.Client{Transport: transport}).Get(flag.Arg(0))
	if err == nil {
		_, err = io.Copy(io.Discard, response.Body)
	}
	if err != nil {
		log.Fatal(err)
	}
}
