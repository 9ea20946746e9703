# package_facts, and the arguments that `package` passes on.
- hosts: all
  gather_facts: false
  tasks:
    - {name: install, package: {name: [demo-tool, demo-daemon], install_recommends: false}}
    - {name: remove, package: {name: demo-daemon, state: absent}}
    - {name: purge, package: {name: demo-base, state: absent, purge: true}}
    - {name: argument of dnf, package: {name: demo-base, enablerepo: epel}, ignore_errors: true}
    - {name: facts, package_facts: }
    - name: results
      debug:
        msg: "{{ [ansible_facts.packages['demo-tool'], packages.dash, ansible_facts.packages.keys() | sort] | to_json }}"
    - {name: missing manager, package_facts: {manager: pacman}, ignore_errors: true}
