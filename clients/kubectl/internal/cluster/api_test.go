package cluster

import (
	"reflect"
	"testing"
)

func TestOnlyAnImageThatCannotResumeIsNamedInThePod(t *testing.T) {
	const path = "/metadata/annotations/holdfast.dev~1cannot-resume"
	annotated := Pod{Metadata: Metadata{Annotations: map[string]string{"holdfast.dev/cannot-resume": "latest"}}}
	for name, test := range map[string]struct {
		pod   Pod
		image Image
		want  []Object
	}{
		"resumes":        {Pod{}, Image{Name: "v2"}, nil},
		"cannot resume":  {annotated, Image{Name: "v0", CannotResume: true}, []Object{{"op": "add", "path": path, "value": "v0"}}},
		"resumes by now": {annotated, Image{Name: "latest"}, []Object{{"op": "remove", "path": path}}},
	} {
		if got := resumePatch(test.pod, test.image); !reflect.DeepEqual(got, test.want) {
			t.Errorf("%s: got %v, want %v", name, got, test.want)
		}
	}
}
