package snapshot

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"

	strictjson "sigs.k8s.io/json"
)

const (
	// signing keeps the key of signatures apart from the one of encryption: whoever was told
	// the recipient can encrypt, and must not be able to sign.
	signing = "quorate.dev/signature/1"
	// signatureField is where an object of JSON has its signature.
	signatureField = "signature"
	// signatureKind says how the signature after it was made.
	signatureKind = "hmac-sha256:"
)

var (
	// ErrUnsigned: the object has no signature, like all that was written before there
	// were any.
	ErrUnsigned = errors.New("it is not signed")
	// ErrSignature: the object was signed with other secrets, as something else or for
	// another place, or was changed afterwards.
	ErrSignature = errors.New("its signature does not fit")
)

// Signature signs an object of JSON, so that whoever reads it back from a store can tell
// that a holder of the cluster's secrets wrote it. about names what the object is and
// where it belongs: the signature holds for that alone. It belongs into the object's field
// "signature", and does not depend on how the object is indented.
func (k *Key) Signature(object []byte, about ...string) (string, error) {
	signed, _, err := withoutSignature(object)
	if err != nil {
		return "", err
	}
	return k.sign(signed, about), nil
}

// CheckSignature fails with ErrUnsigned or ErrSignature unless the object has the signature
// that Signature gave for it.
func (k *Key) CheckSignature(object []byte, about ...string) error {
	signed, signature, err := withoutSignature(object)
	if err != nil {
		return err
	}
	if signature == "" {
		return ErrUnsigned
	}
	for ; k != nil; k = k.earlier {
		if hmac.Equal([]byte(signature), []byte(k.sign(signed, about))) {
			return nil
		}
	}
	return ErrSignature
}

// withoutSignature gives what is signed of an object: all but the signature, in the one
// form that the same content always has. A field that is there twice fits no signature:
// whoever decodes the object may take parts of both.
func withoutSignature(object []byte) (signed []byte, signature string, err error) {
	var fields map[string]json.RawMessage
	repeated, err := strictjson.UnmarshalStrict(object, &fields, strictjson.DisallowDuplicateFields)
	if err != nil {
		return nil, "", fmt.Errorf("read what is signed: %w", err)
	}
	if len(repeated) > 0 {
		return nil, "", ErrSignature
	}
	if text, ok := fields[signatureField]; ok && json.Unmarshal(text, &signature) != nil {
		return nil, "", ErrSignature
	}
	delete(fields, signatureField)
	if signed, err = json.Marshal(fields); err != nil {
		return nil, "", fmt.Errorf("read what is signed: %w", err)
	}
	return signed, signature, nil
}

func (k *Key) sign(object []byte, about []string) string {
	mac := hmac.New(sha256.New, k.signing)
	for _, part := range append(about[:len(about):len(about)], string(object)) {
		// With its length before it, no part can be moved into the next one.
		mac.Write(binary.BigEndian.AppendUint64(nil, uint64(len(part))))
		mac.Write([]byte(part))
	}
	return signatureKind + hex.EncodeToString(mac.Sum(nil))
}
