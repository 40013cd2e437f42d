package cli

import (
	"cmp"
	"encoding/json"
	"fmt"
	"regexp"
	"strings"

	"github.com/spf13/cobra"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	kubejson "k8s.io/apimachinery/pkg/util/json"
	"k8s.io/cli-runtime/pkg/genericclioptions"
	"k8s.io/cli-runtime/pkg/printers"
	"sigs.k8s.io/yaml"

	"holdfast.dev/kubectl-holdfast/internal/text"
)

// OutputFlags implements the flags -o, --template and --no-headers.
type OutputFlags struct {
	// NoHeaders is whether to print only the rows of a table.
	NoHeaders bool

	session   *Session
	format    string
	templates *genericclioptions.KubeTemplatePrintFlags
	// listField names the JSON array whose items are the rows for -o custom-columns and -o name. nameTemplate is the
	// JSONPath template that prints one item for -o name.
	listField, nameTemplate string
	printDocument           func(document map[string]any) error
}

// AddOutputFlags adds the output flags to a command, and sets its PreRunE to validate them.
func (s *Session) AddOutputFlags(command *cobra.Command, listField, nameTemplate string) *OutputFlags {
	o := &OutputFlags{session: s, templates: genericclioptions.NewKubeTemplatePrintFlags(), listField: listField, nameTemplate: nameTemplate}
	formats := append([]string{"json", "yaml", "name", "wide", "custom-columns"}, o.templates.AllowedFormats()...)
	command.Flags().StringVarP(&o.format, "output", "o", "", "One of "+strings.Join(formats, ", "))
	command.Flags().BoolVar(&o.NoHeaders, "no-headers", false, "Print only the rows of custom columns, or of the list of locks")
	o.templates.AddFlags(command)
	cobra.CheckErr(command.RegisterFlagCompletionFunc("output", cobra.FixedCompletions(formats, cobra.ShellCompDirectiveNoFileComp)))
	command.PreRunE = func(*cobra.Command, []string) error {
		err := o.selectPrinter()
		if genericclioptions.IsNoCompatiblePrinterError(err) {
			return fmt.Errorf("there is no output format %q; write one of %s", o.format, strings.Join(formats, ", "))
		}
		return err
	}
	return o
}

// IsText reports whether the command should print its own human-readable text. Otherwise it must call Print.
func (o *OutputFlags) IsText() bool { return o.printDocument == nil && o.format != "json" }

// IsName reports whether the user wants only names, one on each line.
func (o *OutputFlags) IsName() bool { return o.format == "name" }

// IsWide reports whether the user wants more columns.
func (o *OutputFlags) IsWide() bool { return o.format == "wide" }

func (o *OutputFlags) selectPrinter() error {
	out, format := o.session.RawOut, o.format
	if format == "" && *o.templates.TemplateArgument != "" {
		format = "go-template"
	} else if format == "name" {
		format = "jsonpath={range ." + o.listField + "[*]}" + o.nameTemplate + "{end}"
	}
	switch columns, hasColumns := strings.CutPrefix(format, "custom-columns="); {
	case format == "" || format == "wide" || format == "json":
	case format == "yaml":
		separator := ""
		o.printDocument = func(document map[string]any) error {
			content, err := yaml.Marshal(document)
			fmt.Fprintf(out, "%s%s", separator, content)
			separator = "---\n"
			return err
		}
	case hasColumns || format == "custom-columns":
		o.printDocument = func(document map[string]any) error { return o.printColumns(columns, document) }
	default:
		printer, err := o.templates.ToPrinter(format)
		o.printDocument = func(document map[string]any) error {
			return printer.PrintObj(&unstructured.Unstructured{Object: document}, out)
		}
		return err
	}
	return nil
}

var jsonNextFieldPattern = regexp.MustCompile(`"next":"(?:[^"\\]|\\.)*"`)

// Print writes a value in the format chosen with -o, with the field names of its JSON encoding. A field named "next"
// suggests a kubectl command to run, so Print inserts the user's connection flags, such as --context, into it.
func (o *OutputFlags) Print(value map[string]any) error {
	content, err := json.Marshal(value)
	if err != nil {
		return err
	}
	quoted, _ := json.Marshal(o.session.ConnectionFlags())
	content = jsonNextFieldPattern.ReplaceAllFunc(content, func(field []byte) []byte {
		return []byte(insertConnectionFlags(string(field), string(quoted[1:len(quoted)-1])))
	})
	if o.format == "json" { // Printing the raw JSON keeps the order of the fields.
		return text.PrintJSON(o.session.RawOut, json.RawMessage(content))
	}
	// Unlike encoding/json, this decoder keeps a fencing token an integer instead of converting it to float64.
	var document map[string]any
	if err := kubejson.Unmarshal(content, &document); err != nil {
		return err
	}
	return o.printDocument(document)
}

func (o *OutputFlags) printColumns(columns string, document map[string]any) error {
	items, _ := document[o.listField].([]any)
	rows := make([][]string, 1+len(items))
	for column := range strings.SplitSeq(columns, ",") {
		header, path, hasPath := strings.Cut(column, ":")
		printer, err := printers.NewJSONPathPrinter("{." + strings.Trim(path, "{.}") + "}")
		if err != nil || !hasPath {
			return fmt.Errorf("%q is no column; write -o custom-columns=HEADER:.field,HEADER:.field", column)
		}
		rows[0] = append(rows[0], header)
		for i, item := range items {
			var cell strings.Builder
			_ = printer.Execute(&cell, item) // A missing field leaves the cell empty.
			rows[1+i] = append(rows[1+i], cmp.Or(cell.String(), "<none>"))
		}
	}
	if o.NoHeaders {
		rows = rows[1:]
	}
	text.PrintTable(o.session.RawOut, "", rows)
	return nil
}
