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
		image TargetImage
		want  []Object
	}{
		"resumes":        {Pod{}, TargetImage{Name: "v2"}, nil},
		"cannot resume":  {annotated, TargetImage{Name: "v0", CannotResumeLeases: true}, []Object{{"op": "add", "path": path, "value": "v0"}}},
		"resumes by now": {annotated, TargetImage{Name: "latest"}, []Object{{"op": "remove", "path": path}}},
	} {
		if got := patchForCannotResumeAnnotation(test.pod, test.image); !reflect.DeepEqual(got, test.want) {
			t.Errorf("%s: got %v, want %v", name, got, test.want)
		}
	}
}
