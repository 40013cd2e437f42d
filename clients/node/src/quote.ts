/** Quotes a user's text for a message, as a JSON string in which all invisible characters are escaped too. */
export function quote(text: unknown): string {
  return JSON.stringify(String(text)).replace(/(?! )[\p{C}\p{Z}\p{Default_Ignorable_Code_Point}]/gu, (character) =>
    character.split("").map((unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, "0")}`).join(""),
  );
}
