import type { GetAccessResponseJson } from '../schema/node/v1/console_pb';

export type Access = GetAccessResponseJson;

/** Quotes an argument for a POSIX shell, if it needs quotes. */
export function quote(argument: string): string {
	return /^[\w@%+=:,./-]+$/.test(argument) ? argument : `'${argument.replaceAll("'", `'\\''`)}'`;
}

/** Returns the line that sends a command, given with its flags, to this server. */
export function commandLine(access: Access, command: string[], operands: string[]): string {
	const end = operands.some((operand) => operand.startsWith('-')) ? ['--'] : [];
	return [access.program, ...command.map(quote), access.connection, ...end, ...operands.map(quote)]
		.filter(Boolean)
		.join(' ');
}
