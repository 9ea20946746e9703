"""Templates with Ansible's own Templar: reads {"vars": {...}, "templates": [...]} on stdin, answers a list of results."""
import json
import sys

from ansible import template as templating
from ansible.parsing.dataloader import DataLoader
from ansible.plugins.loader import init_plugin_loader

init_plugin_loader()
# From 2.19 on, only text that is marked so counts as a template.
trusted = getattr(templating, "trust_as_template", lambda text: text)

asked = json.load(sys.stdin)
answers = []
templar = templating.Templar(loader=DataLoader(), variables=asked["vars"])
for template in asked["templates"]:
    try:
        value = templar.template(trusted(template))
        answers.append({"value": json.loads(json.dumps(value, default=str))})
    except Exception as error:  # noqa: B902 a broken template may raise anything
        answers.append({"error": str(error)[:200]})
json.dump(answers, sys.stdout)
