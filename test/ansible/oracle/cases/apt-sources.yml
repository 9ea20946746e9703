# The steps for sources, keys and settings of apt.
- hosts: all
  gather_facts: false
  vars:
    two: |
      -----BEGIN PGP PUBLIC KEY BLOCK-----

      mDMEZZIAgBYJKwYBBAHaRw8BAQdA3LNILdd00Qxmiil4JrA263Ob/LDlYeSv4k76
      ao2LN360D3R3b0BleGFtcGxlLm9yZ4iQBBMWCAA4FiEEyEyfZafvqwYTWzXci3JX
      Zr46u9IFAmWSAIACGwMFCwkIBwIGFQoJCAsCBBYCAwECHgECF4AACgkQi3JXZr46
      u9LCUAD9HlVdARIm8gytHz0AUay7j4OiZsR8fdn0eCow/XKMVy8BAN+HDPoJ0A7I
      SahyoLBTux9q1o32DRxv8xW/Vg8Bp1oC
      =rqgL
      -----END PGP PUBLIC KEY BLOCK-----
  tasks:
    - {name: add, apt_repository: {repo: "deb [trusted=yes] copy:/opt/fake-node/next ./", mode: "0640"}, register: add}
    - {name: install, apt: {name: demo-extra}}
    - {name: broken, apt_repository: {repo: "deb copy:/nowhere ./", update_cache_retries: 1, update_cache_retry_max_delay: 0}, ignore_errors: true}
    - {name: stanza, deb822_repository: {name: Demo_1, uris: "copy:/srv", suites: ./, enabled: false, signed_by: "{{ two }}"}, register: stanza}
    - {name: key, apt_key: {data: "{{ two }}", keyring: /var/tmp/demo.gpg}, register: key}
    - {name: keyring, shell: "gpg --homedir /var/tmp --show-keys --with-colons /var/tmp/demo.gpg 2>/dev/null; rm -rf /var/tmp/demo.gpg* /root/.gnupg", register: keyring}
    - {name: hold, dpkg_selections: {name: demo-base, selection: hold}, register: hold}
    - {name: answer, debconf: {name: demo, question: demo/q, vtype: boolean, value: true}, register: answer}
    - {name: stored, shell: "debconf-show demo; echo PURGE | debconf-communicate demo", register: stored}
    - {name: results, debug: {msg: "{{ [add, stanza, key, keyring, hold, answer, stored] | to_json }}"}}
