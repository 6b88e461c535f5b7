package kube

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/validation/path"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/runtime/schema"
	utiljson "k8s.io/apimachinery/pkg/util/json"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/rest"

	"github.com/quorate/quorate/cel/resources"
	"github.com/quorate/quorate/internal/base/dial"
)

// Bounds of a list: objects a page, and in all. A namespace with more is none
// that a rule could judge within its time.
const (
	pageSize = 500
	maxItems = 10_000
)

// ErrTooMany ends a list that does not fit its bound.
var ErrTooMany = errors.New("too many objects")

// Live reads objects of one API group, and of built-in resources, as they are now:
// each read asks the API server for its most recent state.
type Live struct {
	client  rest.Interface
	version schema.GroupVersion
}

// NewLive makes a reader of the group's version.
func NewLive(config *rest.Config, version schema.GroupVersion) (*Live, error) {
	config = dynamic.ConfigFor(unthrottled(config))
	config.GroupVersion, config.AcceptContentTypes = nil, "application/json"
	client, err := rest.UnversionedRESTClientFor(config)
	if err != nil {
		return nil, fmt.Errorf("create the API reader: %w", err)
	}
	return &Live{client: client, version: version}, nil
}

// Get returns the object, or found=false where the API server says that it does
// not exist. A server that does not serve the resource at all is an error: it
// answers 404 too, but says nothing about the object. No object has a name that
// is no path segment, such as a/b; asking for it would end in an error for good.
func (l *Live) Get(ctx context.Context, resource, namespace, name string) (object map[string]any, found bool, err error) {
	if name != "" && len(path.IsValidPathSegmentName(name)) > 0 {
		return nil, false, nil
	}
	ctx, release := held(ctx)
	defer release()
	got, err := dynamic.New(l.client).Resource(resources.Resolve(resource, l.version)).Namespace(namespace).Get(ctx, name, metav1.GetOptions{})
	switch {
	case apierrors.IsNotFound(err) && !apierrors.IsUnexpectedServerError(err):
		return nil, false, nil
	case err != nil:
		return nil, false, fmt.Errorf("get %s %s/%s: %w", resource, namespace, name, withoutURL(err))
	}
	return got.Object, true, nil
}

// List returns every object of the namespace, each a map[string]any. It fails
// with ErrTooMany beyond 10,000. All its pages count as one [Hold].
func (l *Live) List(ctx context.Context, resource, namespace string) ([]any, error) {
	return l.Select(ctx, resource, namespace, "")
}

// Select is List for the objects that match a label selector.
func (l *Live) Select(ctx context.Context, resource, namespace, selector string) ([]any, error) {
	return l.list(ctx, resource, namespace, metav1.ListOptions{LabelSelector: selector})
}

// PodsOnNode is Select for the pods of one node. An empty namespace stands for all.
func (l *Live) PodsOnNode(ctx context.Context, node, namespace, selector string) ([]any, error) {
	onNode := fields.OneTermEqualSelector("spec.nodeName", node).String()
	return l.list(ctx, "v1/pods", namespace, metav1.ListOptions{LabelSelector: selector, FieldSelector: onNode})
}

func (l *Live) list(ctx context.Context, resource, namespace string, options metav1.ListOptions) ([]any, error) {
	ctx, release := held(ctx)
	defer release()
	items := []any{}
	options.Limit = pageSize
	for {
		page, err := l.page(ctx, resource, namespace, options)
		if err != nil {
			return nil, err
		}
		for _, text := range page.Items {
			object, err := page.decode(text)
			if err != nil {
				return nil, fmt.Errorf("list %s in %s: %w", resource, namespace, err)
			}
			items = append(items, object)
		}
		options.Continue = page.Metadata.Continue
		switch {
		case options.Continue == "" && len(items) <= maxItems:
			return items, nil
		case options.LabelSelector != "": // A selector is for the few objects of one Etcd, and their labels can be forged.
			return nil, fmt.Errorf("list %s in %s: %w: more than %d", resource, namespace, ErrTooMany, pageSize)
		case len(items) >= maxItems:
			return nil, fmt.Errorf("list %s in %s: %w: more than %d", resource, namespace, ErrTooMany, maxItems)
		}
	}
}

// rawPage has items that are not decoded yet. The dynamic client would decode each of them twice.
type rawPage struct {
	metav1.TypeMeta
	Metadata metav1.ListMeta
	Items    []json.RawMessage
}

func (l *Live) page(ctx context.Context, resource, namespace string, options metav1.ListOptions) (*rawPage, error) {
	of, root := resources.Resolve(resource, l.version), "/apis"
	if of.Group == "" {
		root = "/api"
	}
	result := l.client.Get().AbsPath(root, of.Group, of.Version).NamespaceIfScoped(namespace, namespace != "").Resource(of.Resource).
		SpecificallyVersionedParams(&options, metav1.ParameterCodec, metav1.SchemeGroupVersion).Do(ctx)
	page := &rawPage{}
	err := withoutURL(result.Error())
	if err == nil {
		text, _ := result.Raw()
		if err = json.Unmarshal(text, page); err == nil && !strings.HasSuffix(page.Kind, "List") {
			err = errors.New("the response is not a list")
		}
	}
	if err != nil {
		return nil, fmt.Errorf("list %s in %s: %w", resource, cmp.Or(namespace, "all namespaces"), err)
	}
	return page, nil
}

// decode adds the kind, which the items of a built-in list lack.
func (p *rawPage) decode(text []byte) (map[string]any, error) {
	var object map[string]any
	if err := utiljson.Unmarshal(text, &object); err != nil || object == nil {
		return nil, cmp.Or(err, errors.New("an item is null"))
	}
	if object["kind"] == nil {
		object["apiVersion"], object["kind"] = p.APIVersion, strings.TrimSuffix(p.Kind, "List")
	}
	return object, nil
}

// withoutURL shortens the error of a limit, which a tenant gets to read.
func withoutURL(err error) error {
	var request *url.Error
	if errors.As(err, &request) && (errors.Is(err, dial.ErrTooLong) || errors.Is(err, ErrBusy)) {
		return request.Err
	}
	return err
}

// unthrottled is the configuration without client-side limits: a verdict must
// not queue behind others, and the API server's own fairness protects it.
func unthrottled(config *rest.Config) *rest.Config {
	c := rest.CopyConfig(config)
	c.QPS, c.Burst, c.RateLimiter = -1, 0, nil
	return c
}

// Reader reads objects of our own group, as Live does.
type Reader interface {
	// Get returns the object; found is false where the API server knows that it
	// does not exist. An API server that cannot tell is an error.
	Get(ctx context.Context, resource, namespace, name string) (object map[string]any, found bool, err error)
	// List returns every object of the namespace, each a map[string]any.
	List(ctx context.Context, resource, namespace string) ([]any, error)
	// Select is List for the objects that match a label selector.
	Select(ctx context.Context, resource, namespace, selector string) ([]any, error)
}

// Read gives what a rule wants to know: the object, null where there is none, or
// the namespace's list. A panic is an error: where reads run beside each other, it
// would end the process, and with it the gate for everybody.
func Read(ctx context.Context, from Reader, t resources.Target) (value any, err error) {
	defer func() {
		if p := recover(); p != nil {
			value, err = nil, fmt.Errorf("the reader crashed: %v", p)
		}
	}()
	if t.Selector != "" {
		return from.Select(ctx, t.Resource, t.Namespace, t.Selector)
	}
	if t.Name == "" {
		return from.List(ctx, t.Resource, t.Namespace)
	}
	object, found, err := from.Get(ctx, t.Resource, t.Namespace, t.Name)
	if err != nil || !found {
		return nil, err
	}
	return object, nil
}
