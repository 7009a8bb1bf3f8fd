-- Written for these tests in the layout of Workbench's forward engineering.
SET @OLD_UNIQUE_CHECKS=@@UNIQUE_CHECKS, UNIQUE_CHECKS=0;
SET @OLD_FOREIGN_KEY_CHECKS=@@FOREIGN_KEY_CHECKS, FOREIGN_KEY_CHECKS=0;
SET @OLD_SQL_MODE=@@SQL_MODE, SQL_MODE='TRADITIONAL';
DROP SCHEMA IF EXISTS `workbench` ;
CREATE SCHEMA IF NOT EXISTS `workbench` DEFAULT CHARACTER SET utf8 ;
SHOW WARNINGS;
USE `workbench` ;
CREATE TABLE IF NOT EXISTS `workbench`.`shelf` (`id` INT PRIMARY KEY, `label` TEXT);
CREATE TABLE IF NOT EXISTS `workbench`.`book` (`id` INT AUTO_INCREMENT PRIMARY KEY, `shelf` INT, `title` TEXT,
  CONSTRAINT `fk` FOREIGN KEY (`shelf`) REFERENCES `workbench`.`shelf` (`id`)) ENGINE = InnoDB;
CREATE TABLE `book_text` (`id` INT PRIMARY KEY, `words` TEXT, FULLTEXT (`words`));
CREATE TABLE IF NOT EXISTS `workbench`.`titles` (`title` INT);
DROP TABLE IF EXISTS `workbench`.`titles`;
CREATE  OR REPLACE VIEW `titles` AS SELECT title FROM workbench.book;
DELIMITER $$
USE `workbench`$$
CREATE DEFINER = CURRENT_USER TRIGGER `workbench`.`indexed` AFTER INSERT ON `book` FOR EACH ROW
BEGIN
  INSERT INTO workbench.book_text SELECT NEW.id, CONCAT(NEW.title, label) FROM shelf WHERE id = NEW.shelf;
END$$
DELIMITER ;
SET SQL_MODE=@OLD_SQL_MODE;
SET FOREIGN_KEY_CHECKS=@OLD_FOREIGN_KEY_CHECKS;
START TRANSACTION;
INSERT INTO `workbench`.`shelf` VALUES (1, 'top');
COMMIT;
