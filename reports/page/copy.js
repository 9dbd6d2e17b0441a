// Buttons that copy the commands and the files which repeat the run.
document.querySelectorAll("#command, .copied").forEach((command) => {
  "use strict";
  if (!command.textContent) return;
  const button = document.createElement("button");
  if (command.id) button.id = "copy";
  button.type = "button";
  button.textContent = "Copy";
  button.setAttribute("aria-live", "polite");
  const done = (text) => {
    button.textContent = text;
    setTimeout(() => { button.textContent = "Copy"; }, 2000);
  };
  button.addEventListener("click", () => {
    const selection = window.getSelection();
    selection.selectAllChildren(command); // so that Ctrl-C does it where a browser forbids the rest
    const written = navigator.clipboard ? navigator.clipboard.writeText(command.textContent) : Promise.reject();
    written.catch(() => { if (!document.execCommand("copy")) throw new Error("refused"); })
      .then(() => done("Copied"), () => done("Selected: press Ctrl-C"));
  });
  command.after(" ", button);
});
