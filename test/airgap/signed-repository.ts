import { runCommand } from '../fleet/docker.ts';
import { provideProgram } from '../fleet/machine.ts';

const recipe = `set -e; work=$(mktemp -d); export GNUPGHOME=$work/gpg; trap 'gpgconf --kill all; rm -rf "$work"' EXIT; cd "$work"
mkdir -m 700 gpg
printf 'Name: k3s-selinux\\nVersion: 1.7\\nRelease: 1\\nSummary: x\\nLicense: x\\nBuildArch: noarch\\nRequires: container-selinux\\n%%description\\nx\\n%%files\\n' > spec
{
  rpmbuild -bb --define "_rpmdir $work" --define "_topdir $work/top" spec
  gpg --batch --passphrase '' --quick-gen-key site@example.org rsa2048 sign never
  rpmsign --define '_gpg_name site@example.org' --define '__gpg /usr/bin/gpg' --addsign noarch/*.rpm
  createrepo_c noarch
} >&2
gpg --armor --export > noarch/public.key
tar -C noarch -cz . | base64 -w 0`;

/**
 * A repository like Rancher's: k3s-selinux 1.7 is signed by `public.key`, and the metadata is not signed.
 * @returns a script that unpacks it into a directory of a node
 */
export async function signedRepository(directory: string): Promise<string> {
  await provideProgram('rpmbuild', 'rpm', 'the test builds a package');
  await provideProgram('createrepo_c', 'createrepo-c', 'the test builds a repository');
  for (const program of ['gpg', 'gpg-agent'])
    await provideProgram(program, program, 'the test signs a package');
  const { code, stdout, stderr } = await runCommand('sh', ['-c', recipe]);
  if (code !== 0) throw new Error(`the signed repository could not be built: ${stderr}`);
  return `mkdir -p ${directory} && echo ${stdout} | base64 -d | tar -C ${directory} -xz`;
}
