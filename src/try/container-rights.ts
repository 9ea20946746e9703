import { type ContainerPrivileges, machinePrivileges } from './machine-container.ts';
import { dockerOutputOf } from './retry-docker.ts';

/** The privileges as arguments of `docker run`. */
export function privilegeArguments(rights: ContainerPrivileges): readonly string[] {
  return [
    ...(rights.privileged === true ? ['--privileged'] : []),
    ...(rights.capAdd ?? []).map((one) => `--cap-add=${one}`),
    ...(rights.capDrop ?? []).map((one) => `--cap-drop=${one}`),
    ...(rights.securityOpt ?? []).map((one) => `--security-opt=${one}`),
  ];
}

/**
 * Runs a container with the most privileges that this Docker allows. The widest are tried first, because k3s usually runs with those; an
 * engine that does not allow them refuses at once.
 * @param cleanUp called after each refusal
 */
export async function withMostPrivileges<Result>(
  run: (rights: ContainerPrivileges) => Promise<Result>,
  cleanUp?: () => Promise<unknown>,
): Promise<Result> {
  for (const rights of [machinePrivileges.privileged, machinePrivileges.allCapabilities]) {
    try {
      return await run(rights);
    } catch (error) {
      if (!/operation not permitted|permission denied|not supported/i.test(dockerOutputOf(error)))
        throw error;
      await cleanUp?.();
    }
  }
  return run(machinePrivileges.capabilities);
}
