/** Releases for virtual nodes of other architectures. */
import path from 'node:path';
import { fleetTestDirectory, repositoryRoot, runCommand } from './docker.ts';
import { addImages, type K3sArtifacts } from './k3s-artifacts.ts';
import { provideProgram } from './machine.ts';

/** The stand-in for k3s with binaries that run on ARM too, whatever FLEET_TEST_K3S_DIR names. */
export async function crossCompiledStandIn(versions: readonly string[]): Promise<K3sArtifacts> {
  await provideProgram('go', 'golang-go', 'the k3s stand-in is written in Go');
  await provideProgram('zstd', 'zstd', 'releases of k3s have image archives packed with it');
  const directory = path.join(repositoryRoot, '.cache', 'k3s-cross');
  const sources = path.join(fleetTestDirectory, 'k3s');
  const { code, stderr } = await runCommand('env', [
    'K3S_STANDIN_CROSS=1',
    'sh',
    path.join(sources, 'build.sh'),
    directory,
    ...versions,
  ]);
  if (code !== 0) throw new Error(`the k3s stand-in could not be cross-compiled:\n${stderr}`);
  for (const version of versions) await addImages(directory, version);
  return { directory, versions, installScript: path.join(sources, 'install.sh') };
}
