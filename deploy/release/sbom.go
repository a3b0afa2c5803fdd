package main

import (
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"time"
	"uuid"
)

// object is a JSON object. encoding/json sorts its keys, so the output is reproducible.
type object = map[string]any

// sbom returns the binary's software bill of materials, in the format CycloneDX 1.6 (ECMA-424).
func (r release) sbom(p platform, binary file, components []component) (file, error) {
	digest := sha256.Sum256(binary.data)
	maille := component{kind: "application", name: "maille", version: r.Version, licences: []string{"Apache-2.0"}}.cycloneDX()
	maille["hashes"] = []object{{"alg": "SHA-256", "content": fmt.Sprintf("%x", digest)}}
	maille["properties"] = []object{{"name": "maille:commit", "value": r.Commit}, {"name": "maille:platform", "value": p.String()}}
	var entries, refs []any
	for _, c := range components {
		entry := c.cycloneDX()
		entries, refs = append(entries, entry), append(refs, entry["bom-ref"])
	}
	data, err := json.MarshalIndent(object{
		"bomFormat": "CycloneDX", "specVersion": "1.6", "version": 1, "serialNumber": serialNumber(digest),
		"metadata":     object{"timestamp": r.time.Format(time.RFC3339), "component": maille},
		"components":   entries,
		"dependencies": []object{{"ref": maille["bom-ref"], "dependsOn": refs}},
	}, "", "  ")
	return file{path: "sbom.cdx.json", data: append(data, '\n')}, err
}

// serialNumber derives a UUID of version 8 (RFC 9562, section 5.8) from a digest. A random one would not be reproducible.
func serialNumber(d [sha256.Size]byte) string {
	d[6], d[8] = d[6]&0x0f|0x80, d[8]&0x3f|0x80
	return "urn:uuid:" + uuid.UUID(d[:16]).String()
}

func (c component) cycloneDX() object {
	var licences []object
	for _, id := range c.licences {
		licences = append(licences, object{"license": object{"id": id}})
	}
	o := object{"bom-ref": cmp.Or(c.purl, c.name), "type": c.kind, "name": c.name, "licenses": licences}
	if c.version != "" {
		o["version"] = c.version
	}
	if c.purl != "" {
		o["purl"] = c.purl
	}
	if c.source != "" {
		o["externalReferences"] = []object{{"type": "website", "url": c.source}}
	}
	if c.sha256 != "" {
		o["hashes"] = []object{{"alg": "SHA-256", "content": c.sha256}}
	}
	if c.sum != "" { // not in "hashes", because it is the digest of a list of files and not of a download
		o["properties"] = []object{{"name": "maille:go.sum", "value": c.sum}}
	}
	return o
}
