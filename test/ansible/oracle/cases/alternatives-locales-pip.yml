# alternatives, locale_gen and pip.
- hosts: all
  gather_facts: false
  tasks:
    - {name: select, alternatives: {name: demo, path: /srv/t/a, link: /srv/demo, priority: 10}, register: select}
    - {name: second, alternatives: {name: demo, path: /srv/t/b, state: present}, register: second}
    - {name: automatic, alternatives: {name: demo, path: /srv/t/a, state: auto}, register: automatic}
    - {name: save, command: cp /etc/locale.gen /usr/lib/locale/locale-archive /var/tmp}
    - {name: locale, locale_gen: {name: en_US}, register: locale}
    - {name: state, shell: "update-alternatives --query demo; locale -a; grep -v '^#' /etc/locale.gen", register: state}
    - {name: wheel, pip: {name: demo-py, version: "1.0", extra_args: --no-index --no-cache-dir -f /opt/fake-node/wheels --target /var/tmp/py}, register: wheel}
    - {name: undo, shell: "update-alternatives --remove-all demo; cd /var/tmp; mv locale.gen /etc; mv locale-archive /usr/lib/locale; rm -r py"}
    - {name: results, debug: {msg: "{{ [select, second, automatic, locale, state, wheel] | to_json }}"}}
