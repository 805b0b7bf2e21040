package deploy

import (
	"regexp"
	"slices"
	"testing"
)

// Prometheus expands only its own templates, which have double braces.
func TestAnnotations_HaveNoPlaceholders(t *testing.T) {
	t.Parallel()
	placeholder := regexp.MustCompile(`\{[a-z|]+\}`)
	for _, r := range alerts(t) {
		if found := placeholder.FindString(r.Annotations.Summary + r.Annotations.Command); found != "" {
			t.Errorf("%s prints %s unexpanded", r.Alert, found)
		}
	}
}

// A label that is missing from an alert expands to an empty string. promtool checks that the labels in rules_test.yaml are
// those of the real result, so each rule needs a case there that has every label that its annotations use.
func TestAnnotations_UseLabelsOfTheResult(t *testing.T) {
	t.Parallel()
	rules := alerts(t)
	results := expectedLabels(t)
	reference := regexp.MustCompile(`\$labels\.(\w+)`)
	for i, r := range rules {
		var used []string
		for _, match := range reference.FindAllStringSubmatch(r.Annotations.Summary+r.Annotations.Command, -1) {
			used = append(used, match[1])
		}
		covered := slices.ContainsFunc(results[r.Alert], func(labels map[string]string) bool {
			missing := slices.ContainsFunc(used, func(name string) bool { return labels[name] == "" })
			return !missing && ruleOf(rules, r.Alert, labels) == i
		})
		if !covered {
			t.Errorf("rules_test.yaml has no case in which %s %v fires with the labels %v", r.Alert, r.Labels, used)
		}
	}
}

// expectedLabels returns the labels of the alerts that fire in rules_test.yaml, by alert name.
func expectedLabels(t *testing.T) map[string][]map[string]string {
	t.Helper()
	var doc struct {
		Tests []struct {
			Cases []struct {
				Alertname string
				Alerts    []struct {
					Labels map[string]string `yaml:"exp_labels"`
				} `yaml:"exp_alerts"`
			} `yaml:"alert_rule_test"`
		}
	}
	decode(t, files+"prometheus/rules_test.yaml", &doc)
	all := map[string][]map[string]string{}
	for _, test := range doc.Tests {
		for _, c := range test.Cases {
			for _, alert := range c.Alerts {
				all[c.Alertname] = append(all[c.Alertname], alert.Labels)
			}
		}
	}
	return all
}

// ruleOf returns the index of the rule that produces an alert, or -1. Of several rules with the alert's name, it is the
// one with the most matching static labels.
func ruleOf(rules []rule, name string, labels map[string]string) int {
	best := -1
	for i, r := range rules {
		matches := r.Alert == name
		for label, value := range r.Labels {
			matches = matches && labels[label] == value
		}
		if matches && (best < 0 || len(r.Labels) > len(rules[best].Labels)) {
			best = i
		}
	}
	return best
}
