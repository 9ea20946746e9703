# The steps for repositories and keys of rpm, dnf and zypper.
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
    - {name: key file, copy: {content: "{{ two }}", dest: /srv/key}}
    - {name: key, rpm_key: {key: /srv/key, fingerprint: C84C9F65A7EFAB06135B35DC8B725766BE3ABBD2}, register: key}
    - {name: remove key, rpm_key: {key: be3abbd2, state: absent}, register: remove_key}
    - {name: yum, yum_repository: {name: a, description: A, baseurl: [x, y], gpgcheck: false, priority: 5, reposdir: /srv}, register: yum}
    - {name: zypper, zypper_repository: {name: a, repo: "dir:/srv/t", priority: 5, disable_gpg_check: true}, register: zypper}
    - {name: written, shell: "cat /etc/zypp/repos.d/a.repo; rm /etc/zypp/repos.d/a.repo", register: written}
    - {name: results, debug: {msg: "{{ [key, remove_key, yum, zypper, written] | to_json }}"}}
